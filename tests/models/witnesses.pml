/*
 * The quick hand-over: lifelines, witnesses and the answer of the accused. tests/interop/lease_model.py checks it.
 *
 * The promises: a witness's broken proxy costs the accused nothing, however slow it is. If its own proxy breaks, it no
 * longer relies on its sessions when they end, provided that it reaches the group or sees its lifelines end. The log is
 * taken for granted: of two deletions of the docket, one succeeds. Time passes in ticks, and every timer counts down.
 *
 * -DDEAF adds an accused that does neither, which breaks the promise. -DBUG=n plants a bug.
 */
#define GRACE 4
#define WATCHERS 3
#ifndef BUG
#define BUG 0
#endif

#define ONE_WITNESS 1           /* one witness is enough */
#define DOCKET_TWICE 2          /* a new lifeline names a docket that its watcher may have written */
#define NO_GRACE 3              /* the second witness does not wait */
#define WHOLE_GRACE 4           /* the accused relies on its sessions for the whole grace */
#define IGNORE_ANSWER 5         /* the witnesses end the sessions although the docket is gone */
#define NO_WATCH 6              /* the accused answers only if it sees a lifeline end */

#define OFF 255
#define NEEDED (BUG == ONE_WITNESS -> 1 : 2)
#define countDown(timer) timer = (timer > 0 && timer != OFF -> timer - 1 : timer)

/* What is broken: the process, the proxy of watcher 0, or the accused's own proxy in one of three ways. */
mtype = { killed, witness, reaches, sees, deaf };
mtype fault;

/* The group. */
bool ended;
bool docket = true;
byte version;

/* The watchers. Only the present docket counts, because an older one cannot be written. */
bool open[WATCHERS] = true, hasDocket[WATCHERS] = true, testifies[WATCHERS];
byte verdict = OFF;

/* The accused. It sees the end of a lifeline when `notice` is 0, and must have answered when `answerDue` is. */
bool relies = true;
bool held[WATCHERS] = true, named[WATCHERS] = true;
byte notice[WATCHERS] = OFF;
byte ends;
byte giveUp = OFF, answerDue = OFF;
bool replied = true;

byte i;

proctype lifeline(byte w) {
end:
    do
    /* It closes in good order at the watcher, and the port refuses. */
    :: d_step {
        open[w] && (fault != witness || w == 0) ->
        open[w] = false; testifies[w] = testifies[w] || hasDocket[w]; hasDocket[w] = false;
        notice[w] = (fault == sees -> GRACE / 4 : OFF)
    }
    :: d_step {
        held[w] && !open[w] && fault != killed && fault != deaf ->
        ends = ends + named[w];
        giveUp = (named[w] && ends == 2 -> (BUG == WHOLE_GRACE -> GRACE : GRACE / 2) : giveUp);
        held[w] = false; named[w] = false; notice[w] = OFF
    }

    /* The accused dials again, and names its docket unless it owes an answer. */
    :: d_step { !held[w] -> held[w] = true; open[w] = true }
    :: d_step {
        held[w] && docket && (ends == 0 || (BUG == DOCKET_TWICE && ends < 2)) -> named[w] = true; hasDocket[w] = open[w]
    }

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
        :: fault = killed; relies = false
        :: fault = witness
        :: fault = reaches
        :: fault = sees
#ifdef DEAF
        :: fault = deaf
#endif
        fi;
        run lifeline(0); run lifeline(1); run lifeline(2)
    }
end:
    do
    :: d_step {
        giveUp != 0 && answerDue != 0 && notice[0] != 0 && notice[1] != 0 && notice[2] != 0 ->
        countDown(verdict); countDown(giveUp); countDown(answerDue);
        countDown(notice[0]); countDown(notice[1]); countDown(notice[2])
    }
    :: d_step { giveUp == 0 -> giveUp = OFF; relies = false; assert(fault != witness || BUG == DOCKET_TWICE) }

    /* The verdict. */
    :: d_step { verdict == 0 && !ended -> ended = true; assert(!relies && fault != witness) }

    /* The answer: its commit, its reply, and the next docket. Each may take any time, unless one is due. */
    :: d_step {
        docket && !ended && (ends > 0 || version > 0) && fault != killed && fault != deaf ->
        docket = false; replied = false; version = 0; answerDue = OFF;
        verdict = (BUG == IGNORE_ANSWER -> verdict : OFF);
        for (i : 0 .. WATCHERS - 1) { hasDocket[i] = false; testifies[i] = false }
        i = 0
    }
    :: d_step { !replied -> replied = true; ends = 0; giveUp = OFF }
    :: d_step { !docket && replied -> docket = true }
    od
}
