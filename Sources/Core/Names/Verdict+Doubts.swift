import Base

extension View {
    /// Whether a table that is still on its way could change a verdict; a client would believe a denial.
    @inline(never)
    func doubts(
        _ verdict: Verdict,
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables
    ) -> Bool {
        guard networks.contains(where: { tables.missing.contains($0.table) }) else { return false }
        if isTasksLabel(key), network(ofTasks: key) != nil { return true }
        switch verdict {
        case .nxDomain(let absence): if case .network = absence.authority { return true }
        case .noData(.network): return type == .a || type == .srv
        case .forward: break
        case .answer(let handle):
            guard case .network(let index) = handle.table else { return false }
            for name in tables.partial[networks[index].table] ?? []
            where key.labels(before: name.bytes) == 0 {
                return true
            }
            return false
        default: return false
        }
        for index in networks.indices where key.labels(before: networks[index].name.bytes) ?? 0 > 0
        {
            return true
        }
        return key.labelCount == 1
    }
}
