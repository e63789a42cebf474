# shellcheck shell=bash disable=SC2034
declare root work
engine_flags=(--dns 192.0.2.254 --default-address-pool 'base=192.168.208.0/20,size=24')

# Debian 11's nft is older than that of Ubuntu 22.04. With the file `refuse`, that of node2 knows no rules for services.
nft=$root/.build-tools/old/nft
[ -x "$nft" ] || nft=$(command -v nft)
echo "nft: $("$nft" --version)"
mkdir "$work/bin"
cat > "$work/bin/nft" << END
#!/bin/sh
[ "\$1\$WAGGLE_STATE_DIRECTORY" = -f/run/state2 ] && [ -e "$work/refuse" ] || exec "$nft" "\$@"
rules=\$(cat)
case \$rules in *numgen*) echo "Error: no numbers here" >&2; exit 1 ;; esac
echo "\$rules" | "$nft" "\$@"
END
chmod +x "$work/bin/nft"
PATH=$work/bin:$PATH
