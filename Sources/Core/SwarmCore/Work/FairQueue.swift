import DequeModule

/// Waiting tasks, taken from their services in turn, so that a large service delays no other.
struct FairQueue {
    private var tasks: [ServiceID: Deque<TaskID>] = [:]
    /// The services with waiting tasks, the next one first.
    private var services = Deque<ServiceID>()

    mutating func append(_ task: TaskID, of service: ServiceID) {
        if tasks[service] == nil { services.append(service) }
        tasks[service, default: []].append(task)
    }

    mutating func popFirst() -> TaskID? {
        guard let service = services.popFirst() else { return nil }
        let task = tasks[service]?.popFirst()
        if tasks[service]?.isEmpty == false {
            services.append(service)
        } else {
            tasks[service] = nil
        }
        return task
    }
}
