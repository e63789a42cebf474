package import JSONWire
package import SwarmCore

extension WritingContainer {
    /// Reads the body of `POST /containers/create`, with the `Config` of its image.
    package init(creating body: JSONValue, image defaults: JSONValue?) {
        self.init()
        for label in body["Labels"]?.objectValue ?? [] {
            labels[label.key] = label.value.stringValue
        }
        let binds = (body["HostConfig"]?["Binds"]).texts.map { $0.split { $0 == ":" || $0 == "," } }
        sources = binds.filter { !$0.dropFirst(2).contains("ro") }.map { String($0.first ?? "") }
        sources += (body["HostConfig"]?["Mounts"]?.arrayValue ?? []).filter {
            $0["ReadOnly"] != true
        }.compactMap { $0["Source"]?.stringValue }
        image = body["Image"]?.stringValue ?? ""
        imageEntrypoint = (defaults?["Entrypoint"]).texts
        imageArguments = (defaults?["Cmd"]).texts
        let (entrypoint, arguments) = (body["Entrypoint"].texts, body["Cmd"].texts)
        command =
            (body["Entrypoint"]?.arrayValue == nil ? imageEntrypoint : entrypoint)
            + (entrypoint.isEmpty && arguments.isEmpty ? imageArguments : arguments)
    }
}
