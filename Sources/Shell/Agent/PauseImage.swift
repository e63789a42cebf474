/// The image of the containers that hold network namespaces: one static program that only waits.
///
/// The engine gets it as an archive made in memory, so no registry is needed.
package enum PauseImage {
    /// The tag rises when the program changes.
    package static let name = "waggle/pause:1"
    /// The image's only program.
    package static let path = "/pause"

    /// A tar archive (POSIX.1-1988, ustar) with the program for this machine's processor.
    static var archive: [UInt8] {
        #if arch(arm64)
        tar(name: "pause", contents: program(machine: 183, arm64))
        #elseif arch(x86_64)
        tar(name: "pause", contents: program(machine: 62, x86))
        #else
        #error("the pause program exists for amd64 and arm64 only")
        #endif
    }

    /// The first process of a container ignores every signal but KILL.
    private static let x86: [UInt8] = [
        0xb8, 0x22, 0x00, 0x00, 0x00,  // loop: mov $34, %eax     pause()
        0x0f, 0x05,  //                         syscall
        0xeb, 0xf7,  //                         jmp loop
    ]

    private static let arm64: [UInt8] = [
        0xe0, 0x03, 0x1f, 0xaa,  // loop: mov x0, xzr             ppoll(NULL, 0, NULL, NULL)
        0xe1, 0x03, 0x1f, 0xaa,  //       mov x1, xzr
        0xe2, 0x03, 0x1f, 0xaa,  //       mov x2, xzr
        0xe3, 0x03, 0x1f, 0xaa,  //       mov x3, xzr
        0x28, 0x09, 0x80, 0x52,  //       mov w8, #73
        0x01, 0x00, 0x00, 0xd4,  //       svc #0
        0xfa, 0xff, 0xff, 0x17,  //       b loop
    ]

    /// An ELF file with one segment, which holds the headers and the code.
    private static func program(machine: UInt8, _ code: [UInt8]) -> [UInt8] {
        let size = UInt8(120 + code.count)
        return [
            0x7f, 0x45, 0x4c, 0x46, 2, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0,  // 64 bits, little-endian
            2, 0, machine, 0, 1, 0, 0, 0,  // an executable
            0x78, 0x00, 0x40, 0, 0, 0, 0, 0,  // entry: 0x400078, after the headers
            64, 0, 0, 0, 0, 0, 0, 0,  // program headers
            0, 0, 0, 0, 0, 0, 0, 0,  // no section headers
            0, 0, 0, 0, 64, 0, 56, 0, 1, 0, 64, 0, 0, 0, 0, 0,  // flags, sizes, counts
            1, 0, 0, 0, 5, 0, 0, 0,  // loaded, readable and executable
            0, 0, 0, 0, 0, 0, 0, 0,  // offset
            0, 0, 0x40, 0, 0, 0, 0, 0,  // virtual address: 0x400000
            0, 0, 0x40, 0, 0, 0, 0, 0,  // physical address
            size, 0, 0, 0, 0, 0, 0, 0,  // size in the file
            size, 0, 0, 0, 0, 0, 0, 0,  // size in memory
            0, 0x10, 0, 0, 0, 0, 0, 0,  // alignment
        ] + code
    }

    private static func tar(name: String, contents: [UInt8]) -> [UInt8] {
        var header = [UInt8](repeating: 0, count: 512)
        func put(_ text: String, at offset: Int) {
            header.replaceSubrange(offset..<offset + text.utf8.count, with: text.utf8)
        }
        func octal(_ value: Int, digits: Int) -> String {
            let text = String(value, radix: 8)
            return String(repeating: "0", count: digits - text.utf8.count) + text
        }
        put(name, at: 0)
        put(octal(0o755, digits: 7), at: 100)
        put(octal(0, digits: 7), at: 108)
        put(octal(0, digits: 7), at: 116)
        put(octal(contents.count, digits: 11), at: 124)
        put(octal(0, digits: 11), at: 136)
        put(String(repeating: " ", count: 8), at: 148)
        put("0", at: 156)
        put("ustar\u{0}00", at: 257)
        let sum = header.reduce(0) { $0 + Int($1) }
        put(octal(sum, digits: 6) + "\u{0} ", at: 148)
        let padding = (512 - contents.count % 512) % 512
        return header + contents + [UInt8](repeating: 0, count: padding + 1_024)
    }
}
