import assert from 'node:assert/strict';
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { buildImage, getBuildahCommand, sudo } from '../image/image.fixture.ts';
import { bash } from '../install/release.fixture.ts';

/**
 * Writes `vmlinuz` and `disk.img` to `folder`. The machine is node-1.example.com. It has the server archive in `/root`,
 * and the container images in containerd.
 */
export async function buildGuest(folder: string): Promise<void> {
  assert.equal(process.arch, 'x64', 'the virtual machine can only be built on x64');
  const buildah = getBuildahCommand(folder);
  const run = `${buildah} run --isolation chroot --volume ${import.meta.dirname}:/mnt:ro`;
  await buildImage(folder);
  for (const script of [
    `${buildah} from --pull-never --name guest localhost/base
    ${run} guest bash /mnt/prepare-guest.sh`,
    // Each pod needs a container that only holds its namespaces.
    `${buildah} from --pull-never --name pause localhost/base
    ${buildah} config --entrypoint '["/bin/sleep", "infinity"]' pause
    ${buildah} commit --rm --disable-compression pause oci:images:localhost/pause:test
    ${buildah} push --disable-compression localhost/lockstep oci:images:localhost/lockstep:test`,
    `${sudo} tar -c -C images . | ${sudo} unshare --net --pid --fork --kill-child --mount-proc \
      ${run} --cap-add CAP_SYS_ADMIN,CAP_MKNOD guest bash /mnt/import-images.sh`,
    `${buildah} copy guest release /root
    ${buildah} copy guest "$(realpath "$(command -v kubelet)")" /usr/local/bin/kubelet
    root=$(${buildah} mount guest)
    echo node-1 | ${sudo} tee $root/etc/hostname
    echo 127.0.0.1 localhost node-1.example.com node-1 | ${sudo} tee $root/etc/hosts
    echo nameserver 127.0.0.1 | ${sudo} tee $root/etc/resolv.conf
    ${sudo} sh -c "cat $root/boot/vmlinuz-*" > vmlinuz
    truncate --size 20G disk.img
    ${sudo} mke2fs -t ext4 -d $root disk.img`,
  ])
    await bash(script, folder);
}

/** A virtual machine in software emulation, without a network card. It runs one script at a time. */
export class Guest {
  readonly #qemu: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string, undefined>;

  /** Starts the machine that `buildGuest` has written to `folder`. Its console, with the journal, goes to `logFile`. */
  constructor(folder: string, logFile: string) {
    // With -icount, the clock of a busy guest counts instructions, so slow emulation causes no timeout in the guest.
    const options = `-accel tcg -icount shift=0 -machine q35 -cpu Nehalem -m 3072 -nodefaults -display none -nic none
      -kernel vmlinuz -drive file=disk.img,format=raw,if=none,id=disk,cache=unsafe -device nvme,drive=disk,serial=1`;
    // With norandmaps, the emulator can reuse its translation of a program for the next process.
    const kernel =
      'root=/dev/nvme0n1 rw console=ttyS0 quiet mitigations=off norandmaps tsc=reliable init_on_alloc=0 ' +
      'systemd.journald.forward_to_console=1 systemd.mask=serial-getty@ttyS0.service';
    const args = [...options.split(/\s+/), '-append', kernel, '-serial', `file:${logFile}`, '-serial', 'stdio'];
    this.#qemu = spawn('qemu-system-x86_64', args, { cwd: folder, stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines = createInterface(this.#qemu.stdout)[Symbol.asyncIterator]();
  }

  async waitForBoot(): Promise<void> {
    while (!(await this.#readLine()).endsWith('ready'));
  }

  /** Runs a bash script as root, and returns its trimmed standard output. Rejects if it fails. */
  async run(script: string): Promise<string> {
    this.#qemu.stdin.write(`${btoa(script)}\n`);
    const [status, ...outputs] = (await this.#readLine()).split(' ');
    const [stdout = '', stderr] = outputs.map((output) => Buffer.from(output, 'base64').toString());
    if (status !== '0') throw new Error(`the script exited with ${status}:\n${stderr}${stdout}`);
    return stdout.trim();
  }

  async reboot(): Promise<void> {
    this.#qemu.stdin.write(`${btoa('systemctl reboot')}\n`);
    await this.waitForBoot();
  }

  async close(): Promise<void> {
    if (this.#qemu.kill('SIGKILL')) await once(this.#qemu, 'exit');
  }

  async #readLine(): Promise<string> {
    return (await this.#lines.next()).value ?? assert.fail('QEMU has exited');
  }
}
