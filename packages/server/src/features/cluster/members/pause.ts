/** Resolves after `ms` milliseconds, without keeping the process alive. */
export async function pause(ms: number): Promise<void> {
  await new Promise<void>((resolve) => setTimeout(resolve, ms).unref());
}
