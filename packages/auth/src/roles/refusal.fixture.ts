import { LockstepError } from '@lockstep/contract/errors';

/** Awaits a request and returns its error as text, such as `invalid-input: missing role_id`. */
export async function refusal(asked: Promise<unknown>): Promise<string> {
  const fault = await asked.then(
    () => undefined,
    (error: unknown) => error,
  );
  return fault instanceof LockstepError ? `${fault.code}: ${fault.message}` : `no refusal: ${String(fault)}`;
}
