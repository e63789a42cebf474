import Foundation

extension Field {
    /// A node's name in the zone for clients outside, with one address as `one.bench` has.
    static let node = Questions(["one.node.bench"])

    /// Starts a manager that serves the zone `bench`; the namespace must have the address 192.0.2.1.
    func startZone() throws -> Peer? {
        let place = Peer.Place(port: takePort())
        let configuration = try write(
            "zone.json",
            """
            {"stateDirectory":"\(folder.path)/zone","api":{"socket":"\(folder.path)/zone.sock"},
             "node":{"name":"one"},"engine":null,"metrics":{"listen":null},
             "cluster":{"init":true,"listen":"192.0.2.1:2377","advertise":"192.0.2.1"},
             "dns":{"external":{"zone":"bench","listen":"127.0.0.1:\(place.port)","rateLimit":10000000}}}
            """
        )
        return try start(
            "waggle",
            [NameServerBenchmarks.waggle, "daemon", "--config", configuration],
            place,
            probe: Self.node
        )
    }
}
