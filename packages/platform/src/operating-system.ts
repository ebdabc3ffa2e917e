import { join } from 'node:path';

/** `other` is a Unix system on which Lockstep is not supported, such as FreeBSD. */
export type OperatingSystem = 'linux' | 'macos' | 'windows' | 'other';

/** Returns the system that this process runs on. WSL is Linux. */
export function getOperatingSystem(): OperatingSystem {
  if (process.platform === 'linux') return 'linux';
  if (process.platform === 'darwin') return 'macos';
  return process.platform === 'win32' ? 'windows' : 'other';
}

/** Reports whether two names denote the same environment variable. Windows ignores their case. */
export function isSameVariable(a: string, b: string): boolean {
  return getOperatingSystem() === 'windows' ? a.toUpperCase() === b.toUpperCase() : a === b;
}

/** Returns the path of a program that comes with Windows. A search by name would begin in the current folder. */
export function getWindowsProgram(name: string): string {
  return join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', `${name}.exe`);
}

/** Returns what the machine needs, if `error` says that its C or C++ library is too old for a native module. */
export function describeOldLibraries(error: unknown): string | undefined {
  if (!(error instanceof Error && 'code' in error && error.code === 'ERR_DLOPEN_FAILED')) return undefined;
  const missing = /\b(GLIBC|GLIBCXX|CXXABI)_[\d.]+/.exec(error.message)?.[0];
  return (
    missing &&
    `the server needs glibc 2.34 and the libstdc++ of GCC 11, as in RHEL 9, Debian 12 and Ubuntu 22.04, but this system lacks ${missing}`
  );
}
