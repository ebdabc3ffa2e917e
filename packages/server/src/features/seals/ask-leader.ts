import { type ErrorCode, errorTable, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Consensus } from '@lockstep/core/port';
import type { Ceremonies, CeremonyStep } from './ceremonies.ts';

/**
 * The leader's response to a rekey or generate-root step. It may contain key shares, and the consensus layer encrypts
 * it in transit.
 */
type Answer =
  | { readonly reply: JsonObject }
  | { readonly refusal: { readonly code: ErrorCode; readonly message: string } };

/**
 * Runs a rekey or generate-root step on the leader. Throws the leader's error, or `outcome-unknown` if the response is
 * lost.
 */
export async function askLeader(consensus: Pick<Consensus, 'askLeadersHost'>, step: CeremonyStep): Promise<JsonObject> {
  const asked = Buffer.from(JSON.stringify(step));
  const data = await new Promise<Uint8Array>((resolve, reject) => {
    consensus.askLeadersHost(asked, (outcome) => {
      if (outcome.kind === 'host') resolve(outcome.data);
      else if (outcome.kind === 'refused')
        reject(new LockstepError('no-leader', `${outcome.text}; nothing was changed, try again shortly`));
      else reject(new LockstepError('outcome-unknown', 'the leader was lost before it responded: check the progress of the operation'));
    });
  });
  asked.fill(0);
  const answer: Answer = JSON.parse(Buffer.from(data).toString());
  if ('reply' in answer) return answer.reply;
  const { code, message } = answer.refusal;
  throw new LockstepError(Object.hasOwn(errorTable, code) ? code : 'internal', message);
}

/** Handles forwarded rekey and generate-root steps on the leader. Rejects requests until `open` is called. */
export class CeremonyDesk {
  readonly #onFault: (error: unknown) => void;
  #ceremonies: Pick<Ceremonies, 'take'> | undefined;

  /** @param onFault - Receives unexpected errors, whose details are never sent to the client. */
  constructor(onFault: (error: unknown) => void) {
    this.#onFault = onFault;
  }

  open(ceremonies: Pick<Ceremonies, 'take'>): void {
    this.#ceremonies = ceremonies;
  }

  readonly onHostAsked = (asked: Uint8Array, done: (answer: Uint8Array) => void): void => {
    void this.#answer(asked).then((answer) => done(Buffer.from(JSON.stringify(answer))));
  };

  async #answer(asked: Uint8Array): Promise<Answer> {
    try {
      if (this.#ceremonies === undefined)
        throw new LockstepError('no-leader', 'the leader is starting; nothing was changed, try again shortly');
      const step: CeremonyStep = JSON.parse(Buffer.from(asked).toString());
      return { reply: await this.#ceremonies.take(step) };
    } catch (error) {
      if (error instanceof LockstepError) return { refusal: { code: error.code, message: error.message } };
      this.#onFault(error);
      return { refusal: { code: 'internal', message: 'internal error on the leader; see its log' } };
    }
  }
}
