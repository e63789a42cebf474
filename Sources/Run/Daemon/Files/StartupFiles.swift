import Base
import Containers
import LinuxSystem
import Logging
import Names

/// Opens what the state directory holds, and says what to do if that fails.
enum StartupFiles {
    static func openLog(
        _ directory: String,
        at now: Moment,
        into objects: inout SavedObjects
    ) throws(StartupError) -> RegistryLog {
        do throws(SystemError) {
            return try RegistryLog(directory: directory, at: now, into: &objects)
        } catch  where error.isTryAgain {
            throw StartupError(
                "state directory \(directory): already in use by another daemon; stop it or specify "
                    + "another --state-dir"
            )
        } catch  where error.call.hasPrefix("read") {
            throw StartupError(
                "state directory \(directory): \(RegistryLog.fileName) is damaged before its end; "
                    + "restore it or move it away to start empty"
            )
        } catch {
            throw StartupError(
                "state directory \(directory): \(error); specify a writable directory "
                    + "with --state-dir"
            )
        }
    }

    static func openFiles(
        _ directory: String,
        _ logger: Logger
    ) throws(StartupError) -> RewrittenFiles {
        let files: RewrittenFiles
        do throws(SystemError) {
            files = try RewrittenFiles(directory: "\(directory)/files")
        } catch {
            throw StartupError(
                "state directory \(directory): \(error); the original content of containers' files is "
                    + "kept there, so make it readable"
            )
        }
        for name in files.damaged {
            logger.error(
                "cannot read the original content of a container's file; skipping it",
                metadata: ["record": "\(directory)/files/\(name)"]
            )
        }
        return files
    }
}
