import JSONWire
import SwarmCore

extension ContainerSpec {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("Image", .string(image))
        out.add(ifAny: "Labels", labels.jsonIfAny)
        out.add(ifAny: "Command", command)
        out.add(ifAny: "Args", arguments)
        out.add(ifAny: "Hostname", hostname)
        out.add(ifAny: "Env", environment)
        out.add(ifAny: "Dir", directory)
        out.add(ifAny: "User", user)
        out.add(ifAny: "Groups", groups)
        out.add(ifAny: "Privileges", privileges?.json)
        out.add(ifAny: "Init", hasInit.map { .bool($0) })
        out.add(ifAny: "StopSignal", stopSignal)
        out.add(ifAny: "TTY", hasTerminal)
        out.add(ifAny: "OpenStdin", opensInput)
        out.add(ifAny: "ReadOnly", isReadOnly)
        out.add(ifAny: "Mounts", mounts.map { $0.json })
        out.add(ifAny: "StopGracePeriod", stopGracePeriod?.json)
        out.add(ifAny: "Healthcheck", healthCheck?.json)
        out.add(ifAny: "Hosts", hosts)
        out.add(ifAny: "DNSConfig", dns?.json)
        out.add(ifAny: "Secrets", secrets.map { $0.json })
        out.add(ifAny: "Configs", configs.map { $0.json })
        out.add("Isolation", .string(Names.isolation.name(isolation)))
        out.add(ifAny: "Sysctls", sysctls.jsonIfAny)
        out.add(ifAny: "CapabilityAdd", capabilitiesAdded)
        out.add(ifAny: "CapabilityDrop", capabilitiesDropped)
        out.add(ifAny: "Ulimits", limits.map { $0.json })
        out.add(ifAny: "OomScoreAdj", outOfMemoryScore)
        return out.value
    }
}

extension ResourceLimit {
    var json: JSONValue {
        ["Name": .string(name), "Hard": .integer(hard), "Soft": .integer(soft)]
    }
}

extension DNSConfig {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add(ifAny: "Nameservers", nameservers)
        out.add(ifAny: "Search", search)
        out.add(ifAny: "Options", options)
        return out.value
    }
}

extension HealthConfig {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add(ifAny: "Test", test)
        out.add(ifAny: "Interval", interval?.json)
        out.add(ifAny: "Timeout", timeout?.json)
        out.add(ifAny: "StartPeriod", startPeriod?.json)
        out.add(ifAny: "StartInterval", startInterval?.json)
        out.add(ifAny: "Retries", retries)
        return out.value
    }
}

extension FileTarget {
    var json: JSONValue {
        [
            "Name": .string(name), "UID": .string(user), "GID": .string(group),
            "Mode": .integer(mode),
        ]
    }
}

extension SecretReference {
    var json: JSONValue {
        [
            "File": file?.json ?? .null, "SecretID": .string(id), "SecretName": .string(name),
        ]
    }
}

extension ConfigReference {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add(ifAny: "File", file?.json)
        if isForRuntime { out.add("Runtime", [:]) }
        out.add("ConfigID", .string(id))
        out.add("ConfigName", .string(name))
        return out.value
    }
}

extension Mount {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("Type", .string(Names.mount.name(kind)))
        out.add(ifAny: "Source", source)
        out.add(ifAny: "Target", target)
        out.add(ifAny: "ReadOnly", isReadOnly)
        if consistency != 0 {
            out.add("Consistency", .string(Names.consistency.name(consistency)))
        }
        out.add(ifAny: "BindOptions", bind?.json)
        out.add(ifAny: "VolumeOptions", volume?.json)
        out.add(ifAny: "TmpfsOptions", tmpfs?.json)
        return out.value
    }
}

extension Mount.BindOptions {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("Propagation", .string(Names.propagation.name(propagation)))
        out.add(ifAny: "NonRecursive", isFlat)
        out.add(ifAny: "CreateMountpoint", makesSource)
        out.add(ifAny: "ReadOnlyNonRecursive", isReadOnlyFlat)
        out.add(ifAny: "ReadOnlyForceRecursive", forcesReadOnly)
        return out.value
    }
}

extension Mount.VolumeOptions {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add(ifAny: "NoCopy", copiesNothing)
        out.add(ifAny: "Labels", labels.jsonIfAny)
        out.add(ifAny: "Subpath", subpath)
        out.add(ifAny: "DriverConfig", driver?.json)
        return out.value
    }
}

extension Mount.TmpfsOptions {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add(ifAny: "SizeBytes", bytes)
        out.add(ifAny: "Mode", mode)
        out.add(ifAny: "Options", try? JSONValue(parsing: options))
        return out.value
    }
}

extension Privileges {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("CredentialSpec", credentialSpec?.json ?? .null)
        out.add("SELinuxContext", selinux?.json ?? .null)
        if let seccomp {
            var inner = ObjectWriter()
            inner.add("Mode", .string(Names.seccomp.name(seccomp.mode)))
            if !seccomp.profile.isEmpty { inner.add("Profile", .base64(seccomp.profile)) }
            out.add("Seccomp", inner.value)
        }
        if let appArmor {
            out.add("AppArmor", ["Mode": .string(Names.appArmor.name(appArmor.mode))])
        }
        out.add("NoNewPrivileges", .bool(forbidsNewPrivileges))
        return out.value
    }
}

extension Privileges.CredentialSpec {
    var json: JSONValue {
        switch self {
        case .file(let name): ["Config": "", "File": .string(name), "Registry": ""]
        case .registry(let name): ["Config": "", "File": "", "Registry": .string(name)]
        case .config(let name): ["Config": .string(name), "File": "", "Registry": ""]
        }
    }
}

extension Privileges.SELinuxContext {
    var json: JSONValue {
        [
            "Disable": .bool(isDisabled), "User": .string(user), "Role": .string(role),
            "Type": .string(type), "Level": .string(level),
        ]
    }
}
