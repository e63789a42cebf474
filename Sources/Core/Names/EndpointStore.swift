import Base

/// Endpoints by place; an endpoint keeps its place until it is removed.
///
/// Tables refer to the endpoints of a record by their places.
package struct EndpointStore: Sendable {
    private var slots: [Endpoint?] = []
    private var freePlaces: [UInt32] = []
    /// One task for each name of a service, whose memory the later ones share.
    private var firstTasks: [DomainName: UInt32] = [:]
    /// Own endpoints only: ids of remote endpoints are not unique here.
    private var placesByID: [String: UInt32] = [:]

    /// The ids of the own endpoints that have `isContainer`.
    package private(set) var containerIDs: Set<String> = []

    /// Number of own endpoints.
    package var count: Int { placesByID.count }
    /// Number of remote endpoints.
    package var remoteCount: Int { slots.count - freePlaces.count - placesByID.count }

    /// The own endpoint with that id.
    package subscript(id: String) -> Endpoint? { placesByID[id].flatMap { slots[Int($0)] } }

    /// Ids of own endpoints in ascending order.
    package var ids: [String] { placesByID.keys.sorted() }

    subscript(place: UInt32) -> Endpoint {
        guard let endpoint = slots[Int(place)] else {
            preconditionFailure("no endpoint at a place that a table names")
        }
        return endpoint
    }

    func place(of id: String) -> UInt32? { placesByID[id] }

    /// Adds an endpoint and returns its place.
    ///
    /// The id of an own endpoint must be new.
    mutating func insert(_ endpoint: Endpoint) -> UInt32 {
        var endpoint = endpoint
        let service = endpoint.service?.name
        let first = service.flatMap { firstTasks[$0] }.flatMap { slots[Int($0)] }
        if let first { endpoint.share(with: first) }
        let place: UInt32
        if let free = freePlaces.popLast() {
            place = free
            slots[Int(place)] = endpoint
        } else {
            place = UInt32(slots.count)
            slots.append(endpoint)
        }
        if let service, first == nil { firstTasks[service] = place }
        if endpoint.gossip == nil { placesByID[endpoint.id] = place }
        if endpoint.gossip == nil, endpoint.isContainer { containerIDs.insert(endpoint.id) }
        return place
    }

    mutating func remove(_ id: String) -> (place: UInt32, endpoint: Endpoint)? {
        guard let place = placesByID.removeValue(forKey: id), let endpoint = slots[Int(place)]
        else {
            return nil
        }
        free(place)
        containerIDs.remove(id)
        return (place, endpoint)
    }

    /// Removes a remote endpoint.
    @discardableResult
    mutating func remove(at place: UInt32) -> Endpoint? {
        guard let endpoint = slots[Int(place)] else { return nil }
        precondition(endpoint.gossip != nil, "an own endpoint goes by its id")
        free(place)
        return endpoint
    }

    private mutating func free(_ place: UInt32) {
        if let service = slots[Int(place)]?.service?.name, firstTasks[service] == place {
            firstTasks[service] = nil
        }
        slots[Int(place)] = nil
        freePlaces.append(place)
    }

    mutating func change(_ id: String, _ edit: (inout Endpoint) -> Void) {
        if let place = placesByID[id] { change(at: place, edit) }
    }

    mutating func change(at place: UInt32, _ edit: (inout Endpoint) -> Void) {
        guard var endpoint = slots[Int(place)] else { return }
        edit(&endpoint)
        slots[Int(place)] = endpoint
    }
}
