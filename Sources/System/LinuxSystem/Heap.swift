import CLinux

/// The heap of this process.
package enum Heap {
    /// Returns free memory to the system; to be called after a large allocation or release.
    ///
    /// Takes milliseconds for each 100 MB.
    package static func giveBack() {
        waggle_heap_trim()
    }

    /// Lets all threads share four arenas; to be called before the process has many threads.
    ///
    /// glibc makes up to eight for each core. Each keeps megabytes of its own peak, even after
    /// `giveBack`, so memory would rise for hours while work moves among threads.
    package static func limitArenas() {
        waggle_heap_limit_arenas(4)
    }
}
