import Base

/// All nodes with their loads, each at a fixed index, and a log of changed nodes.
///
/// With the log, sorted candidates are updated without a scan of all nodes. Its older half is
/// dropped when it is longer than such a scan; a reader that is further behind scans the nodes.
struct NodeTable: Sendable {
    /// A change of a node's tasks, or of the node itself.
    struct Event: Sendable {
        let place: Int
        let isOfNode: Bool
    }

    private(set) var loads: [NodeLoad] = []
    private var places: [NodeID: Int] = [:]
    private var free: [Int] = []
    /// Indexes in the order of the nodes' ids.
    private(set) var order: [Int] = []
    /// Changes whenever a node is added or removed.
    private(set) var layout = 0

    private var log: [Event] = []
    private var logStart = 0
    /// The position after the last event.
    var logEnd: Int { logStart + log.count }

    /// Changes whenever any node or load changes.
    var changes: Int { logEnd + layout }

    func place(of node: NodeID) -> Int? { places[node] }

    /// Returns the events since that position; nil if some of them were dropped.
    func events(from start: Int) -> ArraySlice<Event>? {
        start < logStart ? nil : log[(start - logStart)...]
    }

    @inline(never)
    mutating func write(_ node: Shared<Node>) {
        let id = node.value.id
        if let place = places[id] {
            loads[place].take(node)
            note(place, isOfNode: true)
            return
        }
        layout += 1
        let place = free.popLast() ?? loads.count
        if place == loads.count {
            loads.append(NodeLoad(node))
        } else {
            loads[place] = NodeLoad(node)
        }
        places[id] = place
        order.insert(place, at: position(of: id))
    }

    /// Replaces a node's object if the change does not affect scheduling.
    mutating func replace(_ node: Shared<Node>) {
        if let place = places[node.value.id] { loads[place].take(node) }
    }

    mutating func remove(_ id: NodeID) {
        guard let place = places.removeValue(forKey: id) else { return }
        layout += 1
        order.remove(at: position(of: id))
        free.append(place)
    }

    mutating func change(_ place: Int, _ change: (inout NodeLoad) -> Void) {
        change(&loads[place])
        note(place, isOfNode: false)
    }

    private mutating func note(_ place: Int, isOfNode: Bool) {
        if log.count > max(1024, 2 * loads.count) {
            let old = log.count / 2
            logStart += old
            log.removeFirst(old)
        }
        log.append(Event(place: place, isOfNode: isOfNode))
    }

    /// The first position in `order` whose node's id is not less than this one.
    private func position(of id: NodeID) -> Int {
        if let last = order.last, loads[last].node.value.id < id { return order.count }
        return order.partitioningIndex { loads[$0].node.value.id >= id }
    }
}
