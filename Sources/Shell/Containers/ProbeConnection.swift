import Base
import LinuxSystem
import Names
import OpenSSL

/// The connection of one probe: it connects, shakes hands for HTTPS, sends its request and reads the response.
final class ProbeConnection {
    let endpoint: String
    let socket: Descriptor
    /// Known as soon as the status line has arrived.
    private(set) var outcome: ProbeOutcome?
    /// Whether nothing more is to be read.
    private(set) var isOver = false
    /// Whether it waits for the socket to take bytes.
    var isWriting: Bool { !isConnected || !unsent.isEmpty }

    private var session: TLSSession?
    private var isConnected = false
    /// The request, until the handshake allows it.
    private var request: [UInt8]
    private var unsent: [UInt8] = []
    private var response: [UInt8] = []
    private var receivedBytes = 0

    init(
        _ endpoint: String,
        _ socket: consuming Descriptor,
        request: [UInt8],
        session: consuming TLSSession?
    ) {
        self.endpoint = endpoint
        self.socket = socket
        self.request = request
        self.session = session
    }

    /// Goes on as far as the socket allows.
    func advance(_ buffer: inout [UInt8]) {
        do {
            if isConnected {
                if unsent.isEmpty { try read(&buffer) }
            } else {
                if let error = Sockets.pendingError(of: socket.raw) { throw error }
                isConnected = true
                if request.isEmpty { return end(.passed("connected")) }
            }
            if !isOver { try write() }
        } catch let error as SystemError {
            end(ProbeOutcome(error))
        } catch {
            end(.failed("\(error)"))
        }
    }

    private func read(_ buffer: inout [UInt8]) throws {
        guard let count = try Sockets.receive(socket.raw, into: &buffer, bytesMax: buffer.count)
        else { return }
        receivedBytes += count
        if outcome == nil {
            // A server may send its response and an alert together.
            defer { outcome = ProbeOutcome(response: response) }
            if try session?.receive(buffer.span.extracting(0..<count), into: &response) == nil {
                response += buffer[..<count]
            }
        }
        if count == 0 || session?.isEnded == true { end(.failed("closed without an answer")) }
        if receivedBytes >= EndpointCheck.drainedBytesMax { end(.failed("the answer is not HTTP")) }
    }

    private func write() throws {
        if session?.isOpen != false, !request.isEmpty {
            let plain = request
            request = []
            if try session?.send(plain.span) == nil { unsent += plain }
        }
        unsent += session?.takeOutgoing() ?? []
        if !unsent.isEmpty { unsent.removeFirst(try Sockets.send(socket.raw, unsent)) }
    }

    /// Ends the probe; an earlier outcome stays.
    private func end(_ reason: ProbeOutcome) {
        outcome = outcome ?? reason
        isOver = true
    }
}

extension ProbeOutcome {
    init(_ error: SystemError) {
        let text = SystemError.text(of: error.code).lowercased()
        self = error.isOfPeer ? .failed(text) : .unknown(text)
    }
}
