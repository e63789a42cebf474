import SwarmKitWire

/// The files of one of Docker's managers, with a cipher that takes every record as it is.
func fuzzSwarmKit(_ bytes: [UInt8]) {
    func reader(_ keyFile: [UInt8]) -> SwarmKitSecrets? {
        try? SwarmKitSecrets(keyFile: keyFile, unlockKey: "", versions: ["a": 1]) { sealed, _, _ in
            sealed
        }
    }
    _ = reader(bytes)
    var found = reader(Array("raft-dek: EgFr".utf8))
    invariant(found != nil, "a key file in clear text is refused")
    found?.read(snapshot: bytes)
    found?.read(log: bytes)
    for (id, value) in found?.secrets ?? [:] {
        invariant(
            id == "a" && value.count < bytes.count,
            "the secret \(id) has \(value.count) bytes"
        )
    }
}
