import { execFileSync, spawnSync } from 'node:child_process';
import type { ServerProcess, ServerProcessOptions } from './server-process.fixture.ts';

interface ContainerOptions extends Pick<ServerProcessOptions, 'command' | 'ready'> {
  readonly image: string;
  /** The server's port, published under the same number on 127.0.0.1. */
  readonly port: number;
  /** A directory that is copied to the same path in the container. */
  readonly folder: string;
}

/** Reports whether the `docker` command can reach an engine. */
export function hasDockerEngine(): boolean {
  return spawnSync('docker', ['info'], { stdio: 'ignore', timeout: 10_000 }).status === 0;
}

/** Runs a server as root in a container and waits for the `ready` text in its output. */
export async function startContainer({
  image,
  port,
  folder,
  command,
  ready,
}: ContainerOptions): Promise<ServerProcess> {
  // Disable Ryuk, the cleanup container of Testcontainers, because it would listen on every network interface.
  process.env['TESTCONTAINERS_RYUK_DISABLED'] ??= 'true';
  const { GenericContainer, Wait } = await import('testcontainers');
  class LoopbackContainer extends GenericContainer {
    protected override async beforeContainerCreated(): Promise<void> {
      this.hostConfig.PortBindings = { [`${port}/tcp`]: [{ HostIp: '127.0.0.1', HostPort: String(port) }] };
    }
  }
  const [program, ...args] = command;
  const container = await new LoopbackContainer(image)
    .withExposedPorts(port)
    .withCopyDirectoriesToContainer([{ source: folder, target: folder }])
    .withEntrypoint([program])
    .withCommand(args)
    .withWaitStrategy(Wait.forLogMessage(ready))
    .start();
  // Use the Docker CLI, because Testcontainers cannot send signals. The call is synchronous so that the server is
  // stopped when `pause` returns.
  const kill = (signal: NodeJS.Signals): void => void execFileSync('docker', ['kill', '-s', signal, container.getId()]);
  return {
    log: () => spawnSync('docker', ['logs', container.getId()], { encoding: 'utf8' }).output.join(''),
    stop: async () => {
      await container.stop();
    },
    pause: () => kill('SIGSTOP'),
    resume: () => kill('SIGCONT'),
    crash: async (signal = 'SIGKILL') => {
      kill(signal);
      await container.restart();
    },
  };
}
