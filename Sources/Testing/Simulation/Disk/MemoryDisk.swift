import Base
package import Journal
package import LinuxSystem

/// The state behind a `MemoryDisk`: counts calls, remembers images and injects failures.
package final class DiskStore {
    package var image = DiskImage()
    private var handles: [Int32: Int] = [:]
    private var nextHandle: Int32 = 3
    private var nextInode = 1
    package private(set) var calls = 0
    /// The calls, by name.
    package private(set) var log: [String] = []
    /// Whether `log` is kept.
    package var isLogging = true
    /// Whether `history` keeps the image before each counted call.
    package var remembers = false
    package private(set) var history: [DiskImage] = []
    /// The file and offset of the last write.
    package private(set) var lastWrite = (path: "", offset: 0)
    /// The call that fails, and its error code.
    package var failing: (call: Int, code: Int32)?
    /// Whether the power fails with that call: later calls have no effect, and written data stays
    /// unsynced.
    package var cutsPower = false
    /// Whether every change fails.
    package var isReadOnly = false
    /// The most bytes that all files can have together.
    package var capacity = Int.max

    package init(_ image: DiskImage = DiskImage()) {
        self.image = image
        nextInode = (image.inodes.keys.max() ?? 0) + 1
    }

    func step(_ call: String) throws(SystemError) {
        if remembers { history.append(image) }
        calls += 1
        if isLogging { log.append(call) }
        let isChange = ["create", "write", "rename", "unlink"].contains(call.prefix { $0 != " " })
        if isReadOnly, isChange { throw SystemError(call, code: MemoryDisk.readOnly) }
        if let failing, failing.call == calls || cutsPower && failing.call < calls {
            throw SystemError(call, code: failing.code)
        }
    }

    package var usedBytes: Int {
        Set(image.names.values).reduce(0) { $0 + (image.inodes[$1]?.current.count ?? 0) }
    }

    func handle(_ inode: Int) -> Int32 {
        defer { nextHandle += 1 }
        handles[nextHandle] = inode
        return nextHandle
    }

    func inode(_ handle: Int32) -> Int {
        guard let inode = handles[handle] else { fatalError("a file that is not open") }
        return inode
    }

    func newInode() -> Int {
        defer { nextInode += 1 }
        image.inodes[nextInode] = DiskImage.Inode()
        return nextInode
    }

    func noteWrite(_ path: String, at offset: Int) { lastWrite = (path, offset) }

    func release(_ handle: Int32) {
        guard handles.removeValue(forKey: handle) != nil else {
            fatalError("closed twice: \(handle)")
        }
    }

    package var openFiles: Int { handles.count }
}

/// A journal's folder in memory.
package struct MemoryDisk: JournalDisk, ~Copyable {
    private let store: DiskStore

    package init(store: DiskStore) { self.store = store }

    package static let noSuchFile: Int32 = 2
    package static let ioError: Int32 = 5
    package static let noSpace: Int32 = 28
    package static let readOnly: Int32 = 30

    package func makeFolder(_ path: String) throws(SystemError) { try store.step("mkdir \(path)") }

    package func names(in folder: String) throws(SystemError) -> [String] {
        try store.step("readdir \(folder)")
        return store.image.names.keys.filter { DiskImage.folder(of: $0) == folder }
            .map { folder.isEmpty ? $0 : String($0.dropFirst(folder.count + 1)) }.sorted()
    }

    package func open(_ path: String) throws(SystemError) -> DiskFile {
        try store.step("open \(path)")
        guard let inode = store.image.names[path] else {
            throw SystemError("open \(path)", code: Self.noSuchFile)
        }
        return DiskFile(raw: store.handle(inode), path: path)
    }

    package func create(_ path: String) throws(SystemError) -> DiskFile {
        try store.step("create \(path)")
        let inode = store.newInode()
        change(.bind(path, inode), path)
        return DiskFile(raw: store.handle(inode), path: path)
    }

    package func close(_ file: DiskFile) { store.release(file.raw) }

    package func size(of file: DiskFile) throws(SystemError) -> Int {
        try store.step("fstat \(file.path)")
        return store.image.inodes[store.inode(file.raw)]?.current.count ?? 0
    }

    package func mode(of file: DiskFile) throws(SystemError) -> UInt32 { 0o600 }

    package func read(
        _ file: DiskFile,
        at offset: Int,
        count: Int,
        into bytes: inout [UInt8]
    ) throws(SystemError) -> Int {
        try store.step("read \(file.path)")
        let current = store.image.inodes[store.inode(file.raw)]?.current ?? []
        if bytes.count < count { bytes = [UInt8](repeating: 0, count: count) }
        let part = current.dropFirst(offset).prefix(count)
        bytes.replaceSubrange(0..<part.count, with: part)
        return part.count
    }

    package func write(
        _ bytes: [UInt8],
        to file: DiskFile,
        at offset: Int
    ) throws(SystemError) {
        let call = "write \(file.path) at \(offset)"
        try store.step(call)
        let inode = store.inode(file.raw)
        let size = store.image.inodes[inode]?.current.count ?? 0
        let growth = max(0, offset + bytes.count - size)
        if growth > 0, store.usedBytes + growth > store.capacity {
            throw SystemError(call, code: Self.noSpace)
        }
        store.image.inodes[inode]?.write(bytes, at: offset)
        store.noteWrite(file.path, at: offset)
    }

    package func sync(_ file: DiskFile) throws(SystemError) {
        let inode = store.inode(file.raw)
        do throws(SystemError) {
            try store.step("fdatasync \(file.path)")
        } catch {
            // The kernel marks the pages as clean, so they are never written.
            if !store.cutsPower { store.image.inodes[inode]?.pending = [] }
            throw error
        }
        store.image.inodes[inode]?.sync()
    }

    package func syncFolder(_ path: String) throws(SystemError) {
        try store.step("fsync \(path)")
        for (folder, change) in store.image.pendingNames where folder == path {
            DiskImage.apply(change, to: &store.image.durableNames)
        }
        store.image.pendingNames.removeAll { $0.folder == path }
    }

    package func rename(_ path: String, to target: String) throws(SystemError) {
        try store.step("rename \(path) to \(target)")
        change(.move(path, target), path)
    }

    package func remove(_ path: String) throws(SystemError) {
        try store.step("unlink \(path)")
        guard store.image.names[path] != nil else {
            throw SystemError("unlink \(path)", code: Self.noSuchFile)
        }
        change(.drop(path), path)
    }

    package func freeBytes() throws(SystemError) -> Int {
        try store.step("statvfs")
        return store.capacity == .max ? 1 << 40 : max(0, store.capacity - store.usedBytes)
    }

    private func change(_ change: DiskImage.NameChange, _ path: String) {
        DiskImage.apply(change, to: &store.image.names)
        store.image.pendingNames.append((DiskImage.folder(of: path), change))
    }
}
