package import DockerWire

extension DockerRequest {
    /// The request without its transport.
    ///
    /// Throws: `DockerFault` for a version of the API that is not among `versions`.
    package init(
        _ request: APIRequest,
        versions: ClosedRange<DockerVersion> = DockerVersion.own
    ) throws(DockerFault) {
        try self.init(
            method: request.method,
            path: request.path,
            query: request.query.map { ($0.name, $0.value) },
            contentType: request.header("Content-Type") ?? "",
            registryAuth: request.header("X-Registry-Auth"),
            body: request.body,
            versions: versions
        )
    }
}

extension APIResponse {
    /// `common`: headers that all replies have.
    package init(_ reply: DockerReply, common: [DockerReply.Header] = []) {
        let common = common.filter { header in !reply.headers.contains { $0.name == header.name } }
        self.init(
            status: reply.status,
            contentType: reply.contentType,
            headers: (common + reply.headers).map { APIHeader($0.name, $0.value) },
            body: reply.bytes
        )
    }
}
