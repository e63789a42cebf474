import JSONWire

/// What differs from Compose for services whose keys are all supported.
enum Differences {
    /// One line for each difference, with the new services that it concerns, unless these are all.
    static func lines(for services: [ServiceMapping]) -> [String] {
        func line(_ text: String, if applies: (ServiceMapping) -> Bool) -> String? {
            let names = services.filter { $0.old == nil && applies($0) }.map(\.name)
            if names.isEmpty { return nil }
            return names.count == services[0].shared.project.services.count
                ? text : "\(names.joined(separator: ", ")): \(text)"
        }
        return [
            line(
                "the name has one virtual IP; tasks.NAME has each replica's address"
            ) {
                $0.replicas > 1 && !$0.deploy.json["endpoint_mode"].isSet
            },
            line("a config with content is read-only; let the program change a copy") { service in
                service.keys.json["configs"].elements.contains {
                    (service.shared.project.json["configs"]?[$0["source"].text]?["content"]).isSet
                }
            },
            line(
                "the proxies of the client's config.json are not passed on; set HTTP_PROXY, HTTPS_PROXY and NO_PROXY under environment"
            ) {
                $0.around.options.hasProxies
                    && !$0.json["environment"].members.contains {
                        $0.key.lowercased().hasSuffix("_proxy")
                    }
            },
            line("without a healthcheck, service_healthy waits only until it runs") { service in
                service.lacksCheck
                    && services.contains {
                        $0.keys.json["depends_on"]?[service.name]?["condition"] == "service_healthy"
                    }
            },
        ].compactMap(\.self)
    }
}

extension ServiceMapping {
    /// False while its image is not known.
    fileprivate var lacksCheck: Bool {
        let check = json["healthcheck"]
        return check?["disable"] == true
            || image != nil
                && (check?["test"] ?? image?["Config"]?["Healthcheck"]?["Test"]).texts.first
                    ?? "NONE" == "NONE"
    }
}
