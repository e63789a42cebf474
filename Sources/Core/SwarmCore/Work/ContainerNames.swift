extension ContainerSpec {
    /// Its `hosts`, from `ADDRESS NAME…` as in `/etc/hosts` to the engine's `NAME:ADDRESS`.
    package var extraHosts: [String] {
        hosts.flatMap { line in
            let words = line.split(whereSeparator: \.isWhitespace)
            return words.dropFirst().map { "\($0):\(words[0])" }
        }
    }
}
