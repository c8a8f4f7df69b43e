/*
 * The quick hand-over: lifelines, witnesses and the answer of the accused. lease_model.py checks it.
 *
 * The promise: the witnesses never end the sessions of a silo that lives, although one witness's firewall closes its
 * lifelines, or a proxy closes all of them, or all of them close and the silo still reaches the group. The log is taken
 * for granted: of two deletions of the docket, one succeeds. Time passes in ticks, and every timer counts down.
 *
 * -DDEAF adds a silo that is cut off behind a proxy which keeps each source address and port. That breaks the promise.
 * -DBUG=n plants a bug.
 */
#define GRACE 4
#define WATCHERS 3
#ifndef BUG
#define BUG 0
#endif

#define ONE_WITNESS 1           /* one witness is enough */
#define DOCKET_TWICE 2          /* a new lifeline names a docket that its watcher may have written */
#define NO_GRACE 3              /* the second witness does not wait */
#define ANY_SOURCE 4            /* a watcher takes a lifeline that comes through a proxy */
#define IGNORE_ANSWER 5         /* the witnesses end the sessions although the docket is gone */
#define NO_WATCH 6              /* the accused does not watch its docket */

#define OFF 255
#define NEEDED (BUG == ONE_WITNESS -> 1 : 2)
#define countDown(timer) timer = (timer > 0 && timer != OFF -> timer - 1 : timer)

/* What is broken: the process, the firewall of watcher 0, the accused's proxy, or something that hides as well. */
mtype = { killed, witness, proxy, reaches, deaf };
mtype fault;

/* The group. */
bool ended;
bool docket = true;
byte version;

/* The watchers. Only the present docket counts, because an older one cannot be written. */
bool open[WATCHERS] = true, hasDocket[WATCHERS], testifies[WATCHERS];
byte verdict = OFF;

/* The accused. It has given the present docket to the watchers in `named`, and has answered when `answerDue` is 0. */
bool named[WATCHERS];
byte answerDue = OFF;

byte i;

proctype lifeline(byte w) {
end:
    do
    :: d_step {
        open[w] && docket && (!named[w] || BUG == DOCKET_TWICE) && (fault != proxy || BUG == ANY_SOURCE) ->
        named[w] = true; hasDocket[w] = true
    }

    /* It closes in good order at the watcher, and the port refuses. Then the accused dials again. */
    :: d_step {
        open[w] && (fault != witness || w == 0) ->
        open[w] = false; testifies[w] = testifies[w] || hasDocket[w]; hasDocket[w] = false
    }
    :: d_step { !open[w] && fault != killed -> open[w] = true }

    /* The witness writes the docket. The accused has a watch on it. */
    :: d_step {
        testifies[w] && version < WATCHERS ->
        testifies[w] = false; version++;
        verdict = (version == NEEDED -> (BUG == NO_GRACE -> 0 : GRACE) : verdict);
        answerDue = (fault == reaches && version == 1 && BUG != NO_WATCH -> GRACE - 1 : answerDue)
    }
    od
}

init {
    atomic {
        if
        :: fault = killed
        :: fault = witness
        :: fault = proxy
        :: fault = reaches
#ifdef DEAF
        :: fault = deaf
#endif
        fi;
        run lifeline(0); run lifeline(1); run lifeline(2)
    }
end:
    do
    :: d_step { answerDue != 0 -> countDown(verdict); countDown(answerDue) }

    /* The verdict. */
    :: d_step { verdict == 0 && !ended -> ended = true; assert(fault == killed) }

    /* The answer, and the next docket. Each may take any time, unless one is due. */
    :: d_step {
        docket && !ended && (fault == witness || fault == reaches) ->
        docket = false; version = 0; answerDue = OFF;
        verdict = (BUG == IGNORE_ANSWER -> verdict : OFF);
        for (i : 0 .. WATCHERS - 1) { hasDocket[i] = false; testifies[i] = false; named[i] = false }
        i = 0
    }
    :: d_step { !docket -> docket = true }
    od
}
