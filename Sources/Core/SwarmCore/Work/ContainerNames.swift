extension SwarmTask {
    /// The hostname of a task whose service sets none.
    ///
    /// Docker takes it from the container's id, which does not exist yet when the pause container
    /// gets the name.
    package var defaultHostname: String { String("\(id)".prefix(12)) }
}

extension ContainerSpec {
    /// Its `hosts`, from `ADDRESS NAME…` as in `/etc/hosts` to the engine's `NAME:ADDRESS`.
    package var extraHosts: [String] {
        hosts.flatMap { line in
            let words = line.split(whereSeparator: \.isWhitespace)
            return words.dropFirst().map { "\($0):\(words[0])" }
        }
    }
}
