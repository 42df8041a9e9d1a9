# shellcheck shell=bash
# The long suites, in the order in which tests/all.sh runs them. Each line has the form
#
#   suite NAME 'REQUIREMENT...' ARGUMENTS OF MAKE
#
# A stopped suite starts again from its beginning, so the longest ones are divided into parts.

for part in 1 2 3 4 5; do
	suite "simulation/$part" '' simulation SEED_COUNT=100
done

suite unit '' test-long SUITES=UNIT
suite deploy '' test-long SUITES=DEPLOY

for package in consistency ${SYSTEM_PACKAGES:?run make test-all}; do
	case $package in
	stores) suite stores peers peers test-long PACKAGE=stores ;;
	consistency | e2e | geo | harness) suite "$package" 'root netns' test-long "PACKAGE=$package" ;;
	drills) suite drills 'root netns loop-devices xfs_io' test-long PACKAGE=drills ;;
	upgrade) suite upgrades 'root netns' upgrades ;;
	lifetime)
		for part in 1 2 3 4 5; do
			suite "lifetime/$part" 'root loop-devices xfs_io' lifetime SEED_COUNT=6
		done
		;;
	*) suite "$package" '' test-long "PACKAGE=$package" ;;
	esac
done

suite simulation-bites '' simulation-bites
suite consistency-bites 'root netns' consistency-bites
suite race cc race
suite race-faults 'root netns loop-devices xfs_io cc' race-faults
suite traces '' trace-test
suite compose 'root docker' compose-test
suite observe docker observe-test
suite kubernetes 'helm kubectl cluster' kubernetes-test "PUSH=${PUSH:-}" "IMPORT=${IMPORT:-}"
suite packages 'root dpkg debootstrap rclone' packages-test
suite publish 'root netns apt-get dockerd docker-registry helm' publish-test
suite emulator/windows wine emulator-test EMULATED=windows
suite emulator/arm64 qemu-aarch64 emulator-test EMULATED=arm64
suite emulator/armv7 qemu-arm emulator-test EMULATED=armv7

for target in ${FUZZ_TARGETS:?run make test-all}; do
	suite "fuzz/${target%/*}/${target#*:}" '' fuzz "FUZZ_TARGETS=$target"
done
