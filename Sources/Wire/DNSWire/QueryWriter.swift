package import Base

/// Encodes questions for the forwarder and for `waggle query`.
package enum QueryWriter {
    /// One question with RD=1; with `hasEDNS` also an OPT record that announces 1232 bytes.
    ///
    /// `labels`: the name in wire form without its root byte; the case of letters is kept.
    /// - checkingDisabled, dnssecOK: copied from the client's question (RFC 4035 §3.2.2, RFC
    ///   3225).
    package static func query(
        id: UInt16,
        labels: [UInt8],
        type: RecordType,
        checkingDisabled: Bool = false,
        dnssecOK: Bool = false,
        hasEDNS: Bool = true
    ) -> [UInt8] {
        var flags = HeaderFlags.recursionDesired
        if checkingDisabled { flags.insert(.checkingDisabled) }
        var bytes: [UInt8] = []
        append(
            id: id,
            flags: flags,
            labels: labels,
            type: type,
            dnssecOK: hasEDNS ? dnssecOK : nil,
            to: &bytes
        )
        return bytes
    }

    /// Appends a question with these flags; it has no OPT record if `dnssecOK` is nil.
    package static func append(
        id: UInt16,
        flags: HeaderFlags,
        labels: [UInt8],
        type: RecordType,
        dnssecOK: Bool?,
        to bytes: inout [UInt8]
    ) {
        bytes.append(addingCapacity: MessageSize.header + labels.count + 5 + MessageSize.opt) {
            out in
            ReplyWriter.header(
                &out,
                id: id,
                flags: flags.rawValue,
                questions: 1,
                answers: 0,
                authorities: 0,
                additionals: dnssecOK == nil ? 0 : 1
            )
            out.append(bytes: labels)
            out.append(0)
            out.append(uint16: type.code)
            out.append(uint16: 1)
            if let dnssecOK {
                ReplyWriter.opt(&out, code: .noError, dnssecOK: dnssecOK, error: nil)
            }
        }
    }
}
