import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { callApi } from '../api/request.ts';
import { type JsonObject, asNumber, asString } from '../api/fields.ts';
import { toApiError } from '../api/use-query.ts';
import { TextField } from '../components/forms.tsx';
import { ErrorMessage } from '../components/notices.tsx';

/** Page that collects key shares until the node is unsealed. */
export function UnsealPage({ status }: { readonly status: JsonObject }): JSX.Element {
  const [errorMessage, setErrorMessage] = useState('');
  // The response to a share is newer than `status` only until the next poll.
  const [submitted, setSubmitted] = useState<{ readonly after: JsonObject; readonly response: JsonObject }>();
  if (status['initialized'] !== true) return <NotInitialised />;
  const needed = asNumber(status['t']);
  if (needed === 0) return <SealedWithoutShares sealType={asString(status['type'])} />;
  const latest = submitted?.after === status ? submitted.response : status;
  if (latest['sealed'] === false) return <p class="connecting">This node is unsealed. Connecting …</p>;

  const submitShare = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (!(event.target instanceof HTMLFormElement)) return;
    const form = event.target;
    setErrorMessage('');
    try {
      const { data } = await callApi('sys/unseal', {
        method: 'POST',
        precondition: { exempt: 'operation' },
        body: { key: asString(new FormData(form).get('key')).trim() },
      });
      setSubmitted({ after: status, response: data });
      form.reset();
    } catch (error) {
      setErrorMessage(toApiError(error).message);
    }
  };

  return (
    <main class="auth-page">
      <h1>This node is sealed</h1>
      <p>
        It cannot decrypt its data until {needed} key shares are submitted. Other nodes may still be serving requests.
      </p>
      <Shares given={asNumber(latest['progress'])} needed={needed} />
      <form onSubmit={(event) => void submitShare(event)} autocomplete="off">
        <TextField name="key" label="Key share" type="password" autoFocus required />
        <ErrorMessage text={errorMessage} />
        <button type="submit">Submit share</button>
      </form>
    </main>
  );
}

function Shares({ given, needed }: { readonly given: number; readonly needed: number }): JSX.Element {
  return (
    <div
      class="shares"
      role="meter"
      aria-valuemin={0}
      aria-valuemax={needed}
      aria-valuenow={given}
      aria-label="Key shares"
    >
      {Array.from({ length: needed }, (_, at) => (
        <span key={at} class={at < given ? 'given' : ''} />
      ))}
      <span class="muted">
        {given} of {needed}
      </span>
    </div>
  );
}

function SealedWithoutShares({ sealType }: { readonly sealType: string }): JSX.Element {
  return (
    <main class="auth-page">
      <h1>This node is sealed</h1>
      <p>
        Its {sealType} seal takes no key shares, so it cannot be unsealed here. Check the node's log, and that it can
        reach the seal's key. Other nodes may still be serving requests.
      </p>
    </main>
  );
}

function NotInitialised(): JSX.Element {
  return (
    <main class="auth-page">
      <h1>This cluster is not initialized</h1>
      <p>Initialize it from a terminal. The keys are shown only once:</p>
      <pre>lockstep operator init</pre>
    </main>
  );
}
