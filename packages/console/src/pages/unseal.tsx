import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ask } from '../api/ask.ts';
import { type Fields, numberOf, textOf } from '../api/fields.ts';
import { refusalOf } from '../api/use-read.ts';
import { Field } from '../components/forms.tsx';
import { Trouble } from '../components/notices.tsx';

/** Page that collects key shares until the node is unsealed. */
export function Unseal({ status }: { readonly status: Fields }): JSX.Element {
  const [trouble, setTrouble] = useState('');
  const [progress, setProgress] = useState<number>();
  if (status['initialized'] !== true) return <NotInitialised />;
  const needed = numberOf(status['t']);
  const given = progress ?? numberOf(status['progress']);

  const give = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (!(event.target instanceof HTMLFormElement)) return;
    const form = event.target;
    setTrouble('');
    try {
      const { data } = await ask('sys/unseal', {
        method: 'POST',
        body: { key: textOf(new FormData(form).get('key')).trim() },
      });
      setProgress(numberOf(data['progress']));
      form.reset();
    } catch (error) {
      setTrouble(refusalOf(error).message);
    }
  };

  return (
    <main class="gate">
      <h1>This node is sealed</h1>
      <p>
        It cannot decrypt its data until {needed} key shares are submitted. Other nodes may still be serving requests.
      </p>
      <Shares given={given} needed={needed} />
      <form onSubmit={(event) => void give(event)} autocomplete="off">
        <Field name="key" label="Key share" type="password" autoFocus required />
        <Trouble text={trouble} />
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
      <span class="words">
        {given} of {needed}
      </span>
    </div>
  );
}

function NotInitialised(): JSX.Element {
  return (
    <main class="gate">
      <h1>This cluster is not initialized</h1>
      <p>Initialize it from a terminal. The keys are shown only once:</p>
      <pre>lockstep operator init</pre>
    </main>
  );
}
