package import ArgumentParser

/// The existing subcommands that a command line names, such as `sandbox add`.
package struct CommandPath {
    package let words: [String]
    /// The subcommands that may follow.
    package let next: [String]

    package init(_ arguments: [String], root: any ParsableCommand.Type) {
        var words: [String] = []
        var command = root
        for argument in arguments {
            let next = command.configuration.subcommands.first { $0._commandName == argument }
            guard let next else { break }
            words.append(argument)
            command = next
        }
        self.words = words
        next = command.configuration.subcommands.map { $0._commandName }
    }
}
