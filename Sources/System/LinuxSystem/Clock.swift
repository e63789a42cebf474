package import Base
import CLinux
import Glibc

/// The machine's clock, for shells; engines get the time as an argument.
package enum Clock {
    /// Blocks a `PinnedThread`, never a task; a signal may end the sleep early.
    package static func sleep(milliseconds: UInt64) {
        _ = poll(nil, 0, Int32(clamping: milliseconds))
    }

    /// CLOCK_BOOTTIME: monotonic, and includes the time while the machine was suspended.
    package static func now() -> Moment {
        var time = timespec()
        unsafe clock_gettime(CLOCK_BOOTTIME, &time)
        return Moment(nanoseconds: UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec))
    }

    /// Seconds since 1970, for times that must be valid after a reboot.
    package static func unixSeconds() -> Int64 { unixTime().seconds }

    /// Seconds since 1970, and nanoseconds below 1,000,000,000.
    package static func unixTime() -> (seconds: Int64, nanoseconds: UInt32) {
        var time = timespec()
        unsafe clock_gettime(CLOCK_REALTIME, &time)
        return (Int64(time.tv_sec), UInt32(time.tv_nsec))
    }
}

/// Random numbers from the kernel, suitable for query ids and seeds.
package enum KernelRandom {
    /// At most 256 bytes, which the kernel always returns completely.
    package static func bytes(_ count: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        fill(&bytes)
        return bytes
    }

    /// Replaces at most 256 bytes.
    package static func fill(_ bytes: inout [UInt8]) {
        precondition(bytes.count <= 256, "getrandom gives no more at once for certain")
        while true {
            let got = unsafe bytes.withUnsafeMutableBytes { buffer in
                unsafe buffer.baseAddress.map { unsafe waggle_random($0, buffer.count) } ?? 0
            }
            if got == bytes.count { return }
            precondition(got == -Int(EINTR), "getrandom fails only when interrupted")
        }
    }

    package static func uint64() -> UInt64 {
        var value: UInt64 = 0
        while true {
            let count = unsafe withUnsafeMutableBytes(of: &value) { buffer in
                unsafe buffer.baseAddress.map { unsafe waggle_random($0, buffer.count) } ?? 0
            }
            if count == MemoryLayout<UInt64>.size { return value }
            precondition(count == -Int(EINTR), "getrandom fails only when interrupted")
        }
    }
}
