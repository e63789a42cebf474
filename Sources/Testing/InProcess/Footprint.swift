import LinuxSystem

/// Growth of the process's memory, for a test that runs in a process of its own
/// (`#expect(processExitsWith:)`).
///
/// In a shared process, other tests would change the figure.
package struct Footprint {
    private static let pageBytes = 4096
    /// A sanitizer keeps freed memory for a while.
    ///
    /// The terabytes of its shadow identify it.
    private static let shadowPages = 1 << 28

    private let before: Int

    package init() throws { before = try Self.residentPages() }

    /// Anonymous resident bytes gained since `init`; 0 under a sanitizer, which reports leaks itself.
    package func growth() throws -> Int {
        (try Self.residentPages() - before) * Self.pageBytes
    }

    /// Whether memory can be measured, which a sanitizer prevents.
    package static func isKnown() throws -> Bool { try residentPages() > 0 }

    private static func residentPages() throws -> Int {
        Heap.giveBack()
        let bytes = try TextFile.bytes(path: "/proc/self/statm", bytesMax: 4096)
        // The first field is the address space, the second the resident memory, in pages. The third
        // is the part of files, such as code, which the kernel drops and reads again at any time.
        let pages = String(decoding: bytes, as: UTF8.self).split(separator: " ").compactMap {
            Int($0)
        }
        guard pages.count > 2 else { throw SystemError("read /proc/self/statm", code: 0) }
        return pages[0] < shadowPages ? pages[1] - pages[2] : 0
    }
}
