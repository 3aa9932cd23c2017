# The stored samples of the releases, which tests/samples/README.md describes. Sourced after fixture.sh.
samples=$(realpath "$here/../samples")

sample_names() { find "$samples" -name files.tar.zst -printf '%h\n' | sed 's|.*/||' | sort; }

unpack_sample() { # RELEASE DIRECTORY [PART]: only the contents of PART, if it is given
	mkdir -p "$2"
	must tar --zstd -xf "$samples/$1/files.tar.zst" -C "$2" ${3:+--strip-components 2 "./$3"}
}
