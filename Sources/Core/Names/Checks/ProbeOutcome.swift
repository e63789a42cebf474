/// How one probe of an endpoint has ended, with a few words for people.
package enum ProbeOutcome: Hashable, Sendable {
    case passed(String)
    case failed(String)
    /// This node could not probe, which says nothing about the endpoint.
    case unknown(String)

    /// Judges the beginning of an HTTP response; returns nil until that has a final status.
    package init?(response: [UInt8]) {
        var isStatusLine = true
        for line in response.split(separator: 0x0a, omittingEmptySubsequences: false).dropLast() {
            let words = line.split { $0 <= 0x20 }.prefix(2).map {
                String(decoding: $0, as: UTF8.self)
            }
            defer { isStatusLine = words.isEmpty }
            guard isStatusLine else { continue }
            guard words.count == 2, words[0].hasPrefix("HTTP/1."), let status = Int(words[1]),
                (100..<600).contains(status)
            else {
                self = .failed("the answer is not HTTP")
                return
            }
            // An interim response, such as 103, is followed by the real one.
            if status < 200 { continue }
            self = status < 400 ? .passed("HTTP \(status)") : .failed("HTTP \(status)")
            return
        }
        let mayBeHTTP = response.count < 4096 || response.starts(with: "HTTP/1.".utf8)
        if mayBeHTTP, response.count < EndpointCheck.responseBytesMax { return nil }
        self = .failed("the answer is not HTTP")
    }
}
