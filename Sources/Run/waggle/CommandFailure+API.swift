package import HTTPAPI
import HTTPClient
import JSONWire
package import Terminal

/// The failures of commands that talk to the daemon.
extension CommandFailure {
    /// Converts any error of a command.
    ///
    /// `words` are the command's words. `parserMessage` returns the text of an argument parser
    /// error.
    package init(
        _ error: any Error,
        in words: [String],
        parserMessage: (any Error) -> String
    ) {
        let what = words.joined(separator: " ")
        switch error {
        case var failure as CommandFailure:
            if failure.what.isEmpty { failure.what = what }
            self = failure
        case let error as FieldError:
            let field = FieldError(path: Self.flag(error.path, in: words), error.problem)
            self.init(.usage, what: what, why: "\(field)")
        case let error as APIClientError:
            let (status, advice) = Self.reading(error, in: words)
            self.init(status, what: what, why: "\(error)", advice: advice)
        default:
            self.init(parserMessage: parserMessage(error), in: words, of: "waggle")
        }
    }

    /// Converts an error response; nil for a success.
    package init?(_ response: APIResponse, in words: [String]) {
        if (200..<300).contains(response.status) { return nil }
        let body = try? JSONValue(parsing: response.body)
        let message = body?["message"]?.stringValue ?? "the daemon answered \(response.status)"
        let what = words.joined(separator: " ")
        switch response.status {
        case 404:
            let list = words.first.map { ["records", "explain"].contains($0) ? "network" : $0 }
            self.init(
                .absent,
                what: what,
                why: message,
                advice: message.contains("; ") ? nil : "see 'waggle \(list ?? "status") ls'"
            )
        case 400: self.init(.usage, what: what, why: message)
        default: self.init(.failed, what: what, why: message)
        }
    }

    /// The flag for a key of a request body: `taskAlias[1]` becomes `--task-alias`.
    package static func flag(_ path: String, in words: [String]) -> String {
        let key = path.prefix { $0 != "[" && $0 != "." }
        if key.isEmpty { return path }
        if key == "name", words.first != "endpoint" { return "NAME" }
        var flag = "--"
        for character in key {
            flag += character.isUppercase ? "-" + character.lowercased() : String(character)
        }
        return flag
    }

    private static func reading(
        _ error: APIClientError,
        in words: [String]
    ) -> (CommandStatus, advice: String) {
        switch error {
        case .unreachable(_, .denied): (.unreachable, "run as root or join the socket's group")
        case .unreachable where words == ["import", "save"]:
            (.unreachable, "start that swarm's daemon or specify its socket with --from")
        case .unreachable where words.first == "setup":
            (.unreachable, "see 'systemctl status docker waggle'")
        case .unreachable:
            (
                .unreachable,
                DockerEndpoint.remoteAdvice
                    ?? "start it with 'waggle daemon' or specify its socket with --socket"
            )
        case .broken, .timeout, .tooLarge: (.failed, "see the daemon's log")
        }
    }
}
