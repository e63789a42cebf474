/// One request to a handler, and the callbacks for its response.
struct HTTPExchange: Sendable {
    /// What the connection does for the handler.
    struct Callbacks: Sendable {
        var respond: @Sendable (APIResponse) -> Void
        /// Sends the head of a streamed response; the closure gets false if there is no body to
        /// write, or the connection is closed.
        var begin: @Sendable (APIResponse, @escaping @Sendable (Bool) -> Void) -> Void
        /// Ends a streamed response, completely or not.
        var end: @Sendable (_ isComplete: Bool) -> Void
        /// Leaves HTTP; the closure gets nil if the connection is closed.
        var beginRaw: @Sendable (@escaping @Sendable (APIOutput?) -> Void) -> Void
        /// For the body of a streamed response.
        var output: APIOutput
    }

    let request: APIRequest
    let input: APIInput
    let handler: APIExchangeHandler
    let callbacks: Callbacks

    /// Runs the handler; the connection cancels the task if the client disconnects first.
    func answer() async {
        switch await handler.answer(request, input) {
        case .whole(let response): callbacks.respond(response)
        case .stream(let head, let write): await stream(head, write)
        case .raw(let write): await raw(write)
        }
    }

    private func stream(
        _ head: APIResponse,
        _ write: @Sendable (APIOutput) async throws -> Void
    ) async {
        let isWanted = await withCheckedContinuation { begun in
            callbacks.begin(head) { begun.resume(returning: $0) }
        }
        if !isWanted { return }
        do {
            try await write(callbacks.output)
            callbacks.end(true)
        } catch {
            callbacks.end(false)
        }
    }

    private func raw(_ write: @Sendable (APIOutput) async throws -> Void) async {
        let output = await withCheckedContinuation { begun in
            callbacks.beginRaw { begun.resume(returning: $0) }
        }
        guard let output else { return }
        // The bytes before an error were sent, and the connection is closed in any case.
        try? await write(output)
        output.close()
    }
}
