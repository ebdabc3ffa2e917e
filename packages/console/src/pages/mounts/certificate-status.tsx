import type { JSX } from 'preact';
import { asString, type JsonObject } from '../../api/fields.ts';
import { Warnings } from '../../components/response-fields.tsx';
import { RelativeTime } from '../../components/time.tsx';

/** Shows the state of a public certificate, and what its order waits for. Renders nothing for another resource. */
export function CertificateStatus({ stored }: { readonly stored: JsonObject }): JSX.Element | null {
  const { state, expires, renews, waiting_for: waitingFor, last_error: lastError } = stored;
  if (typeof waitingFor !== 'string') return null;
  const problems = [
    waitingFor === '' ? '' : `The order waits for ${waitingFor}.`,
    asString(lastError) === '' ? '' : `Last error: ${asString(lastError)}`,
  ];
  return (
    <>
      <p class="notes">
        <span>
          State <b>{asString(state)}</b>
        </span>
        {asString(expires) === '' ? null : (
          <span>
            Expiry <RelativeTime time={asString(expires)} />
          </span>
        )}
        {state === 'valid' ? (
          <span>
            Renewal <RelativeTime time={asString(renews)} />
          </span>
        ) : null}
      </p>
      <Warnings warnings={problems.filter((text) => text !== '')} />
    </>
  );
}
