@testable import Daemon

extension ControlLoop {
    /// A change that the control thread refused.
    struct ChangeRefusal: Error, CustomStringConvertible {
        let description: String
    }

    /// Changes the node's names on the control thread.
    func change(
        _ body: @escaping @Sendable (inout ControlState) throws(ControlState.Failure) -> Void
    ) async throws {
        let failure = try await perform { state -> ControlState.Failure? in
            do throws(ControlState.Failure) {
                try body(&state)
                return nil
            } catch {
                return error
            }
        }
        if let failure { throw ChangeRefusal(description: failure.message) }
    }
}
