extension Hasher {
    /// Hashes eight bytes at a time; an array hashes each by itself, which is several times slower.
    mutating func combine(wordsOf bytes: [UInt8]) {
        var word = UInt64(bytes.count)
        for index in bytes.indices {
            word = word << 8 | UInt64(bytes[index])
            if index % 8 == 6 { combine(word) }
        }
        combine(word)
    }
}
