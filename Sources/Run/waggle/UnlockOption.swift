import ArgumentParser
import Base
import LinuxSystem
import NodeStore
import Terminal

/// The unlock key of a locked swarm, for commands that read a manager's log.
///
/// It comes from a file or standard input, never from an argument, which every user could see.
struct UnlockOption: ParsableArguments {
    static let advice =
        "pass the output of 'docker swarm unlock-key -q' to --unlock-key-file FILE, or - for stdin"
    private static let bytesMax = 4096

    @Option(
        help: ArgumentHelp(
            "File with the unlock key of a locked swarm; - for stdin.",
            valueName: "file"
        )
    )
    var unlockKeyFile: String?

    /// The key's bytes; nil without a file.
    func key(for command: String) throws -> [UInt8]? {
        guard let file = unlockKeyFile else { return nil }
        let text: String
        do {
            text = try SavedText.text(
                file == "-"
                    ? TextFile.standardInput(bytesMax: Self.bytesMax)
                    : TextFile.bytes(path: file, bytesMax: Self.bytesMax)
            )
        } catch {
            throw CommandFailure(
                (error as? SystemError)?.isNoSuchFile == true ? .usage : .failed,
                what: "journal \(command)",
                why: "\(error)"
            )
        }
        if let key = UnlockKey.read(text) { return key }
        throw CommandFailure(
            .usage,
            what: "journal \(command)",
            why: "\(file) has no unlock key, which begins with SWMKEY-1-",
            advice: Self.advice
        )
    }
}
